// The API's advice names commands and options. This finds the console's own screens and controls for them.

const screens: readonly (readonly [RegExp, string])[] = [
  [/^varve cluster health$/, "Overview"],
  [/^varve cluster nodes$/, "Nodes"],
  [/^varve topic ls$/, "Topics"],
  [/^varve group (ls|desc|why)$/, "Groups"],
  [/^varve queue (ls|desc)$/, "Queues"],
  [/^varve schedule ls$/, "Schedules"],
  [/^varve txn ls$/, "Transactions"],
  [/^varve acl allow$/, "Security"],
];

const controls = {
  "run `varve cluster health`": "see `varve cluster health`",
  "pass --handled-at (handledAt)": "choose “Handled since”",
  "--skip-unread (skipUnread)": "“Skip ahead”",
  "run `varve txn abort`": "abort it there",
  "`varve cluster balance --set-throttle`": "“Change throttle” on `varve cluster nodes`",
  "leave out newKeys (--new-keys)": "choose “Keep”",
  "newKeys (--new-keys)": "“Renew”",
  " with restart (--restart)": "",
  "resume with skipExpired": "choose “Skip deleted records”",
  "or deleteRecords": "or “Delete records”",
  "Restart the replay": "Start a new replay",
  "A restart of the replay": "A new replay",
  " or `varve replay run`": "",
  ", or use `varve replay plan --count`": "",
  " or fewer partitions, or use `varve replay diff`": "",
};

/** The title of the screen that does what a command does, if there is one. */
export function screenOf(command: string): string | undefined {
  return screens.find(([pattern]) => pattern.test(command))?.[1];
}

export function withControls(text: string): string {
  return Object.entries(controls)
    .reduce((result, [option, control]) => result.replace(option, control), text)
    .replace(/run `varve replay cancel [^`]+`/, "cancel it under “Runs” if you started it here");
}
