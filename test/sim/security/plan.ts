// The logins of a secure seed.

import type { Hashing } from "@varve/runtime";
import { blockingHashing } from "@varve/runtime/node";

export interface Login {
  readonly username: string;
  readonly password: string;
}

export interface SecurityPlan {
  /** Of the ordinary workload, which is not a super user. */
  readonly login: Login;
  /** Mean time between two changes of the security admin. */
  readonly changePauseMs: number;
}

export const superUser: Login = { username: "root", password: "root-password" };

/** Runs one PBKDF2 iteration, whatever is asked for: a seed has hundreds of logins. */
export const simulatedHashing: Hashing = {
  ...blockingHashing,
  pbkdf2: (name, password, salt) => blockingHashing.pbkdf2(name, password, salt, 1),
};
