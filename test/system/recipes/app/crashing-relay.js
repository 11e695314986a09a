// Runs the outbox's relay, and dies once its records are stored, before it deletes their rows.

import { connect } from "@varve/client";
import pg from "pg";
import { relay } from "./dist/outbox.js";

const db = new pg.Client(process.env.DATABASE_URL);
await db.connect();
const crashing = {
  query: (text, values) => (text.startsWith("DELETE") ? process.kill(process.pid, "SIGKILL") : db.query(text, values)),
};
await relay(crashing, await connect(process.env.VARVE_BOOTSTRAP), new AbortController().signal);
