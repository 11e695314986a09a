// The limits of publishing. docs/reference/limits.md lists them.

/**
 * The most application headers in one message. It is far below the number at which a queue's leader gives up on a
 * record.
 */
export const messageHeadersMax = 1_000;
/**
 * The most header fields in one transaction. Each stored copy counts its record's headers plus
 * `copyOverheadFields`.
 */
export const transactionFieldsMax = 8_000_000;
export const copyOverheadFields = 10;
