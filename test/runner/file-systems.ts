// The programs that repeat the log's tests, with its histories and crashes, on the other simulated file systems.

import { type Program, vitestProgram } from "./run-program.ts";

export const fileSystemPrograms: readonly Program[] = ["case-insensitive", "windows", "windows-no-flush"].map(
  (name) => ({
    ...vitestProgram(`storage on ${name}`, { VARVE_TEST_FILE_SYSTEM: name }, [
      "--maxWorkers=1",
      "--testTimeout=900000",
      "packages/storage/log/",
    ]),
    group: "file-systems",
    isShown: false,
  }),
);
