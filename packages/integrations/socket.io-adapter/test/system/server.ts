// A Socket.IO server with the adapter, as a process. It prints its port, and relays "say" to everyone.

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { connect } from "@varve/client";
import { createAdapter } from "@varve/socket.io-adapter";
import { Server } from "socket.io";

const http = createServer();
const io = new Server(http, { connectionStateRecovery: {} });
io.adapter(createAdapter(await connect(process.argv[2]!), { timeoutMs: 60_000 }));
io.on("connection", (socket) => socket.on("say", (value) => io.emit("said", value)));
http.listen(0, "127.0.0.1", () => console.log((http.address() as AddressInfo).port));
process.stdin.on("end", () => process.exit()).resume();
