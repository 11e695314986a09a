// The outbox, the sink and `once` on PGlite and a cluster in memory. Races need a real server; see system/.
// The subjects share this file, because PGlite takes seconds to start.

import "./pglite/outbox.ts";
import "./pglite/relay.ts";
import "./pglite/sink.ts";
import "./pglite/once.ts";
import "./pglite/steps.ts";
import "./pglite/transactions.ts";
