// The simulations' way to drain the microtask queue.

import { batchedTurn } from "@varve/sim";

export const turn = batchedTurn(setImmediate);
