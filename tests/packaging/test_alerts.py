# SPDX-License-Identifier: Apache-2.0
"""Each alert about a failing part fires for its failure, and for no other."""

import json
import pathlib
import re
import subprocess

from pantera import ROOT

RULES = pathlib.Path(ROOT, "helm/pantera/files/alerts.yaml")
# Samples for two hours, one each minute, in promtool's notation.
ZERO, ONE, RISING, ENDS, ONCE = "0x120", "1x120", "0+1x120", "1x60 stale", "0x110 1x9"
SHIPPING, FAILING, FOREIGN = (f'pantera_backup_state state="{state}"'
                              for state in ("shipping", "failing", "foreign_log"))
GARBAGE = 'pantera_periodic_failing work="garbage"'
BRIEFLY = "0x117 1 1 1"
UPSTREAM, PASSWORD = (f'pantera_upstream_failing reason="{reason}"' for reason in ("timeout", "credentials"))
STORE = 'pantera_store_failing store="default",reason="unavailable"'
OFFLINE = 'pantera_agents status="offline"'
# A metric's name, and after a space its own labels.
HEALTHY = {
    SHIPPING: "1x117 0 0 0",
    FAILING: "0x117 1 1 1",
    FOREIGN: ZERO,
    GARBAGE: ONCE,
    "pantera_backup_lag_seconds": "1x117 60 120 180",
    "up": ONE,
    "pantera_build_info": ONE,
    "pantera_cluster_members": "3x120",
    "pantera_loop_stall_seconds": "0x117 9 9 9",
    "pantera_upstream_failures_total": RISING,  # These two count attempts, also those that a retry has cured.
    "pantera_store_errors_total": RISING,
    UPSTREAM: ONCE,
    PASSWORD: BRIEFLY,
    STORE: BRIEFLY,
    "pantera_ldap_server_failures_total": ONCE,
    "pantera_sandbox_failures_total": ONCE,
    "pantera_webhooks_failing": ONCE,
    "pantera_cluster_key_file_incomplete": "0x117 1 1 1",
    "pantera_copy": ONCE,
    OFFLINE: BRIEFLY,
    "pantera_inventories_outdated": BRIEFLY,
    "pantera_storages_disputed": ZERO,
    "pantera_replica_damaged": ZERO,
    "pantera_replica_disputed": ZERO,
    "pantera_replica_replaced_timestamp_seconds": ZERO,
    "pantera_replica_compared_timestamp_seconds": ZERO,
    "pantera_replica_compared_rows_total": RISING,
}
DOWN = {"up": "1x60 0x60", "pantera_build_info": ENDS}
# job: (its nodes, the alerts that fire)
CASES = {
    "healthy": ([HEALTHY], []),
    "another-product": ([{"up": ZERO}], []),
    "single": ([{"pantera_cluster_members": ONE, "pantera_replica_compared_rows_total": ZERO}], []),
    "one-down": ([HEALTHY, DOWN], ["NodeDown"]),
    "all-down": ([DOWN, DOWN], ["NodeDown", "AllNodesDown"]),
    "pantera-never-up": ([{"up": ZERO}], ["NodeDown", "AllNodesDown"]),
    "no-targets": ([DOWN | {"up": ENDS}], ["AllNodesDown"]),
    "stalls": ([HEALTHY | {"pantera_loop_stall_seconds": "2x120"}], ["LoopStalls"]),
    "agent": ([HEALTHY | {OFFLINE: ONE}], ["AgentOffline"]),
    "inventory": ([HEALTHY | {"pantera_inventories_outdated": ONE}], ["InventoryOutdated"]),
    "upstream": ([HEALTHY | {UPSTREAM: ONE}], ["UpstreamFails"]),
    "password": ([HEALTHY | {PASSWORD: ONE}], ["UpstreamRejectsCredentials"]),
    "store": ([HEALTHY, HEALTHY | {STORE: ONE}], ["StoreFails"]),
    "store-reasons": ([HEALTHY | {STORE: "1x117 0 0 0", STORE.replace("unavailable", "timeout"): BRIEFLY}],
                      ["StoreFails"]),
    "directory": ([HEALTHY | {"pantera_ldap_server_failures_total": RISING}], ["DirectoryFails"]),
    "webhook": ([HEALTHY | {"pantera_webhooks_failing": ONE}], ["WebhookFails"]),
    "quota": ([HEALTHY | {"pantera_quotas_nearly_full": ONE}], ["QuotaNearlyFull"]),
    "periodic": ([HEALTHY | {GARBAGE: ONE}], ["PeriodicWorkFails"]),
    "sandbox": ([HEALTHY | {"pantera_sandbox_failures_total": RISING}], ["SandboxFails"]),
    "damaged": ([HEALTHY | {"pantera_replica_damaged": ONE}], ["ReplicaDamaged"]),
    "disputed": ([HEALTHY | {"pantera_replica_disputed": ONE}], ["ReplicasDiffer"]),
    "replaced": ([HEALTHY | {"pantera_replica_replaced_timestamp_seconds": ONE}], ["ReplicaReplaced"]),
    "lags": ([HEALTHY, HEALTHY | {"pantera_backup_lag_seconds": "90x120"}], ["BackupLags"]),
    "backup-fails": ([HEALTHY | {FAILING: ONE}], ["BackupFails"]),
    "foreign-log": ([HEALTHY | {FOREIGN: ONE}], ["BackupForeignLog"]),
    "cloned": ([HEALTHY, HEALTHY | {"pantera_storages_disputed": "0x119 2"}], ["StorageDisputed"]),
    "copy": ([HEALTHY | {"pantera_copy": ONE}], ["Copy"]),
    "key-file": ([HEALTHY | {"pantera_cluster_key_file_incomplete": ONE}], ["KeyFileIncomplete"]),
    "idle": ([HEALTHY | {"pantera_replica_compared_rows_total": ONE}], ["ReplicasNotCompared"]),
}


def assert_firing(folder, cases, interval, at):
    given, firing = [], []
    for job, (nodes, alerts) in cases.items():
        for n, node in enumerate(nodes):
            for metric, values in node.items():
                name, _, labels = metric.partition(" ")
                given.append({"series": f'{name}{{job="{job}",instance="{n}",{labels}}}', "values": values})
        firing += [{"labels": f'{{alertname="Pantera{name}",job="{job}"}}', "value": 1} for name in alerts]
    query = {"expr": 'group by (alertname, job) (ALERTS{alertstate="firing"})', "eval_time": at}
    test = {"interval": interval, "input_series": given, "promql_expr_test": [query]}
    query["exp_samples"] = firing
    path = folder / "test.json"
    suite = {"rule_files": [str(RULES)], "evaluation_interval": interval, "tests": [test]}
    path.write_text(json.dumps(suite))
    done = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_failures_raise_their_alerts(tmp_path):
    assert_firing(tmp_path, CASES, "1m", "2h")


def test_times_are_judged_after_days(tmp_path):
    node = {"pantera_cluster_members": "3x120", "pantera_replica_replaced_timestamp_seconds": ONE}
    compared = "pantera_replica_compared_timestamp_seconds"
    old_backup = {'pantera_job_last_success_timestamp_seconds kind="backup"': ONE}
    with_period = old_backup | {"pantera_backup_period_seconds": ONE}
    cases = {
        "schedule-given-up": ([with_period | {SHIPPING: ONE}], []),
        "only-the-default-is-left": ([old_backup | {SHIPPING: ONE}], ["BackupOld"]),
        "weekly-schedule": ([old_backup | {"pantera_backup_good": ONE}], []),
        "shipping-given-up-too": ([with_period | {SHIPPING: "1x5 0x115"}], ["BackupOld"]),
        "only-continuous": ([{"pantera_backup_good": ZERO, SHIPPING: ONE}], ["BackupMissing"]),
        "old": ([node | {compared: ONE}], ["ComparisonOld"]),
        "new-leader": ([node | {compared: ONE}, node | {compared: "0+86400x120"}], []),
    }
    assert_firing(tmp_path, cases, "1d", "8d")


def test_the_manual_explains_every_alert():
    manual = pathlib.Path(ROOT, "docs/reference/alerts.md").read_text(encoding="utf-8")
    alerts = re.findall(r"alert: (\w+)", RULES.read_text(encoding="utf-8"))
    assert set(alerts) == set(re.findall(r"`(Pantera\w+)`", manual))
