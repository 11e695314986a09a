// V8's flags for a process that runs one simulation after another. They trade memory for CPU time.

export const simulationHeapFlags: readonly string[] = [
  // Most allocations are short-lived; the default young generation costs a tenth of the run time.
  "--min-semi-space-size=32",
  // Simulated disks and networks allocate buffers fast. By default V8 marks the whole heap after every 64 MB of
  // them, and that heap holds what all earlier tests have left.
  "--external-memory-accounted-in-global-limit",
  "--initial-old-space-size=768",
  "--no-memory-reducer",
  // The next test needs most of the same code.
  "--no-flush-bytecode",
];
