// The console's sections. A row here adds one to the navigation, the shortcuts and the router.

import type { ComponentChildren } from "preact";
import { ConnectionList } from "../connections/connection-list.tsx";
import { ExchangeScreen } from "../exchanges/exchange-screen.tsx";
import { GroupList } from "../groups/group-list.tsx";
import { GroupScreen } from "../groups/group-screen.tsx";
import { NodesScreen } from "../nodes/nodes-screen.tsx";
import { Overview } from "../overview/overview.tsx";
import { QueueList } from "../queues/queue-list.tsx";
import { QueueScreen } from "../queues/queue-screen.tsx";
import { ReplayScreen } from "../replay/replay-screen.tsx";
import { RunScreen } from "../replay/run-screen.tsx";
import { ScheduleList } from "../schedules/schedule-list.tsx";
import { ScheduleScreen } from "../schedules/schedule-screen.tsx";
import { SchemaSection } from "../schemas/schema-screen.tsx";
import { SecurityScreen } from "../security/security-screen.tsx";
import { SubjectScreen } from "../subjects/subject-screen.tsx";
import { TopicList } from "../topics/topic-list.tsx";
import { TopicScreen } from "../topics/topic-screen.tsx";
import { TransactionList } from "../transactions/transaction-list.tsx";
import { denialOf, type Need } from "./permissions.ts";

/** The segments that follow the section's path in the URL. */
export interface Place {
  readonly name: string | undefined;
  readonly tab: string | undefined;
}

export interface Section {
  readonly name: string;
  readonly path: string;
  /** The keyboard shortcut that opens the section when it is pressed after `g`. */
  readonly key: string;
  /** The section's icon, as an SVG path in a box of 24 by 24. */
  readonly icon: string;
  /** The permissions without which the section shows a denial instead of its screen. */
  readonly needs?: readonly Need[];
  /** A permission with which the section has something to show, so that the console may start there. */
  readonly startsWith?: Need;
  screen(place: Place): ComponentChildren;
}

export const sections: readonly Section[] = [
  {
    name: "Overview",
    path: "",
    key: "o",
    icon: "M3 12h4l3-8 4 16 3-8h4",
    needs: [["describe", "cluster"]],
    startsWith: ["describe", "cluster"],
    screen: () => <Overview />,
  },
  {
    name: "Topics",
    path: "topics",
    key: "t",
    icon: "M12 3l9 5-9 5-9-5zM3 12.5l9 5 9-5M3 17l9 5 9-5",
    startsWith: ["describe", "topic"],
    screen: ({ name, tab }) => (name === undefined ? <TopicList /> : <TopicScreen name={name} tab={tab} />),
  },
  {
    name: "Subjects",
    path: "subjects",
    key: "u",
    icon: "M10 4L8 20M16 4l-2 16M4 9h17M3 15h17",
    screen: () => <SubjectScreen />,
  },
  {
    name: "Schemas",
    path: "schemas",
    key: "m",
    icon: "M9 4H7v6l-3 2 3 2v6h2M15 4h2v6l3 2-3 2v6h-2",
    screen: () => <SchemaSection />,
  },
  {
    name: "Groups",
    path: "groups",
    key: "g",
    icon: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4",
    startsWith: ["describe", "group"],
    screen: ({ name }) => (name === undefined ? <GroupList /> : <GroupScreen id={name} />),
  },
  {
    name: "Queues",
    path: "queues",
    key: "q",
    icon: "M3 13l3-8h12l3 8v6H3zM3 13h5l2 3h4l2-3h5",
    screen: ({ name, tab }) => (name === undefined ? <QueueList /> : <QueueScreen id={name} tab={tab} />),
  },
  {
    name: "Exchanges",
    path: "exchanges",
    key: "e",
    icon: "M3 12h18M9 12l5-7h7M9 12l5 7h7",
    screen: () => <ExchangeScreen />,
  },
  {
    name: "Schedules",
    path: "schedules",
    key: "s",
    icon: "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM12 7v5l3.5 2",
    screen: ({ name }) => (name === undefined ? <ScheduleList /> : <ScheduleScreen name={name} />),
  },
  {
    name: "Replay",
    path: "replay",
    key: "r",
    icon: "M4 4v5h5M4.5 9A8 8 0 1 1 4 13M11 9.5v5l4-2.5z",
    screen: ({ name, tab }) =>
      name === "runs" && tab !== undefined ? <RunScreen id={tab} /> : <ReplayScreen tab={name} />,
  },
  {
    name: "Transactions",
    path: "transactions",
    key: "x",
    icon: "M4 8h15l-4-4M20 16H5l4 4",
    startsWith: ["describe", "transactional-id"],
    screen: () => <TransactionList />,
  },
  {
    name: "Connections",
    path: "connections",
    key: "c",
    icon: "M9 3v5M15 3v5M6 8h12v4a6 6 0 0 1-12 0zM12 18v3",
    needs: [{ anyOf: [["describe", "cluster"]], isStrict: true }],
    screen: () => <ConnectionList />,
  },
  {
    name: "Nodes",
    path: "nodes",
    key: "n",
    icon: "M4 4h16v6H4zM4 14h16v6H4zM8 7h.01M8 17h.01",
    needs: [["describe", "cluster"]],
    screen: () => <NodesScreen />,
  },
  {
    name: "Security",
    path: "security",
    key: "a",
    icon: "M12 3l8 3v6c0 5-4 8-8 9-4-1-8-4-8-9V6zM9 12l2 2 4-4",
    needs: [
      {
        anyOf: [
          ["describe", "cluster"],
          ["describe-configs", "cluster"],
        ],
      },
    ],
    screen: ({ name }) => <SecurityScreen tab={name} />,
  },
];

export const sectionNeeds: readonly Need[] = sections.flatMap(({ needs = [], startsWith }) =>
  startsWith === undefined ? needs : [...needs, startsWith],
);

/**
 * Returns the path of the first console section that has something to show to this user. The permissions in
 * `sectionNeeds` must be loaded.
 */
export function startPath(): string {
  return sections.find(({ startsWith }) => startsWith !== undefined && !denialOf([startsWith]))?.path ?? "topics";
}
