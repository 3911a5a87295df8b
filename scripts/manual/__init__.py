# SPDX-License-Identifier: Apache-2.0
"""Generates the parts of the manual that repeat a table of the sources. scripts/docs is the command.

A generator is a module with a function `pages`, which returns the whole text of each of its files by path."""

from . import (
    alerts,
    api,
    chart,
    client_setup,
    commands,
    configuration,
    format_tables,
    metrics,
    permissions,
    repository_settings,
    settings,
)
from .sources import ROOT, Pages, read

GENERATORS = (alerts, api, chart, client_setup, commands, configuration, format_tables, metrics, permissions,
              repository_settings, settings)


def outdated_pages() -> Pages:
    """Returns the new text of each file that is missing or differs from its sources."""
    pages = {path: text for generator in GENERATORS for path, text in generator.pages().items()}
    return {path: text for path, text in pages.items() if not (ROOT / path).exists() or read(path) != text}
