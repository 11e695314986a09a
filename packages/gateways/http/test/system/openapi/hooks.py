"""Keeps schemathesis from waiting for jobs, gives it real receipts and replay ids, and lists the operations that succeeded."""

import atexit
import os

import schemathesis

succeeded = set()
# The queue and receipt of each job that is not acknowledged yet.
jobs = []
# By the operation that uses them, once each.
replay_ids = {"describeReplay": [], "cancelReplay": []}


def operation_id(case):
    return case.operation.definition.raw["operationId"]


@schemathesis.hook
def before_call(context, case, kwargs):
    operation, body = operation_id(case), case.body if isinstance(case.body, dict) else {}
    if operation == "takeJobs" and isinstance(body.get("waitMs"), (int, float)) and 20 < body["waitMs"] <= 30_000:
        body["waitMs"] = 20
    if operation == "acknowledgeJobs" and jobs and body.get("receipts"):
        case.path_parameters["queue"], receipt = jobs[-1]
        body["receipts"] = [receipt]
    if replay_ids.get(operation):
        case.path_parameters["id"] = replay_ids[operation].pop()
    if operation in ("resumeReplay", "diffReplay") and operation not in succeeded:
        case.path_parameters["id"] = os.environ["STOPPED_REPLAY_ID"]


@schemathesis.hook
def after_call(context, case, response):
    if case.method.upper() != case.operation.method.upper():
        return
    operation = operation_id(case)
    if operation == "acknowledgeJobs" and response.status_code in (204, 409) and jobs:
        jobs.pop()
    if response.status_code >= 300:
        return
    succeeded.add(operation)
    if operation == "takeJobs":
        jobs.extend((case.path_parameters["queue"], job["receipt"]) for job in response.json()["jobs"])
    if operation == "startReplay":
        for ids in replay_ids.values():
            ids.append(response.json()["id"])


atexit.register(lambda: print("succeeded:", *sorted(succeeded)))
