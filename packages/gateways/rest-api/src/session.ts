// The caller's login.

import { integer, nullable, object, type Static, text } from "./schema.ts";

export type Session = Static<typeof sessionSchema>;
export const sessionSchema = object({
  user: text(),
  mechanism: text('How the user logged in: "PLAIN", "OAUTHBEARER", "certificate" or "none".'),
  accessControl: text(undefined, { enum: ["off", "permissive", "enforce"] }),
  expiresMs: nullable(integer("When the login ends, in Unix time.")),
  nodeId: integer("The node that responded."),
});
