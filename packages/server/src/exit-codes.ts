// The server's exit codes, following sysexits.h where one fits.

export const exitCodes = {
  ok: { code: 0, about: "Stopped on request." },
  failed: { code: 1, about: "Internal error; see the log." },
  unreachable: { code: 69, about: "The listener's address is taken or cannot be bound." },
  dataDirectory: {
    code: 73,
    about:
      "The data directory cannot be created or used, or belongs to another process, node, cluster or a newer version.",
  },
  diskFailed: {
    code: 74,
    about: "A disk write or sync failed, so the node stopped at once. A restart recovers all acknowledged records.",
  },
  diskFull: {
    code: 75,
    about: "The disk is full. After a restart the node waits for free space and recovers all acknowledged records.",
  },
  corrupt: { code: 76, about: "Stored data that the node needs in order to run is corrupt." },
  config: { code: 78, about: "The configuration has errors." },
  interrupted: { code: 130, about: "Interrupted a second time, without waiting for the shutdown." },
} as const;

export type ExitReason = keyof typeof exitCodes;
