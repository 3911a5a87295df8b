# SPDX-License-Identifier: Apache-2.0
"""Gives the tests of every folder the same fixtures and tiers (tests/support)."""

# pytest has a plugin of its own that is called "fixtures", so ours needs its full name.
pytest_plugins: list[str] = ["tests.support.fixtures", "folders", "tiers", "recording", "declared_tools"]
