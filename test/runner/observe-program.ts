// Loaded before a system test that is a program of its own: records the output of its processes.

import { recordChildLogs } from "./child-logs.ts";

recordChildLogs();
