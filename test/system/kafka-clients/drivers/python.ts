// Starts driver.py, which drives confluent-kafka for Python.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { Subprocess } from "../../../peers/subprocess.ts";

const python = process.env.VARVE_TEST_PYTHON ?? "python3";

export function whyNoPython(): string | undefined {
  const isInstalled = spawnSync(python, ["-c", "import confluent_kafka"]).status === 0;
  return isInstalled ? undefined : `${python} lacks test/system/kafka-clients/drivers/requirements.txt`;
}

export function startPython(bootstrap: string): Subprocess {
  return new Subprocess(python, [join(import.meta.dirname, "driver.py"), bootstrap]);
}
