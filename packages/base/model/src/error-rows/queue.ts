// Errors of queues and share sessions.

export const queueErrors = {
  INVALID_RECORD_STATE: {
    code: 121,
    retriable: false,
    about: "The worker no longer holds the job's lock, so nothing changed. Finish jobs sooner, or renew their locks.",
  },
  SHARE_SESSION_NOT_FOUND: {
    code: 122,
    retriable: true,
    about: "The broker does not know this share session. Open a new one.",
  },
  INVALID_SHARE_SESSION_EPOCH: {
    code: 123,
    retriable: true,
    about: "The share session's requests are out of order. Open a new session.",
  },
  FENCED_STATE_EPOCH: {
    code: 124,
    retriable: false,
    about: "Another leader has loaded the queue's state, or the queue was deleted.",
  },
  SHARE_SESSION_LIMIT_REACHED: {
    code: 133,
    retriable: true,
    about: "The broker has too many share sessions. Close unused consumers.",
  },
} as const;
