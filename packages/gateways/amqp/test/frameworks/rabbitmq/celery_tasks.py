"""A Celery application. As a script, it calls its worker and prints what it saw as JSON."""

import json
import os
import sys
import time

from celery import Celery

app = Celery("celery_tasks", broker=os.environ["BROKER_URL"], backend="rpc://")


@app.task(name="add")
def add(one, other):
    return one + other


@app.task(name="flaky", bind=True, max_retries=3)
def flaky(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.2)
    return self.request.retries


if __name__ == "__main__":
    sums = [result.get(timeout=60) for result in [add.delay(at, at) for at in range(5)]]
    retries = flaky.delay().get(timeout=60)
    # Tasks that wait unacked in the worker must not hold up a later one.
    for at in range(int(sys.argv[1])):
        add.apply_async((at, at), countdown=600)
    start = time.monotonic()
    counted_down = add.apply_async((3, 4), countdown=2).get(timeout=60)
    waited = time.monotonic() - start >= 2
    print(json.dumps({"sums": sums, "retries": retries, "countedDown": counted_down, "waited": waited}))
