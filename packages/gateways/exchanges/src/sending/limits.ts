// The limits of publishing. docs/reference/limits.md lists them.

/** Of the application, in one message. Far below the number at which a leader gives a record up. */
export const messageHeadersMax = 1_000;
/** In one transaction, counted for each copy: the headers of its record, and `copyOverheadFields`. */
export const transactionFieldsMax = 8_000_000;
export const copyOverheadFields = 10;
