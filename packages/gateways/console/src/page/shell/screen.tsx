// Maps the URL to a screen.

import { useErrorBoundary, useLayoutEffect, useRef } from "preact/hooks";
import { problemOf } from "../api/request.ts";
import { GroupList } from "../groups/group-list.tsx";
import { GroupScreen } from "../groups/group-screen.tsx";
import { Overview } from "../overview/overview.tsx";
import { QueueList } from "../queues/queue-list.tsx";
import { QueueScreen } from "../queues/queue-screen.tsx";
import { ReplayScreen } from "../replay/replay-screen.tsx";
import { RunScreen } from "../replay/run-screen.tsx";
import { TopicList } from "../topics/topic-list.tsx";
import { TopicScreen } from "../topics/topic-screen.tsx";
import { Empty, ProblemNotice } from "../ui/states.tsx";
import { useRoute } from "./router.ts";

export function Screen() {
  const [section = "", name, tab] = useRoute().segments;
  const key = `${section}/${name}`;
  const first = useRef(key);
  useLayoutEffect(() => {
    // The link that was followed is gone, so the keyboard continues from the new screen's top.
    if (first.current !== key) document.querySelector("main")!.focus({ preventScroll: true });
    first.current = "";
    scrollTo(0, 0);
  }, [key]);
  return <Section key={key} section={section} name={name} tab={tab} />;
}

function Section({ section, name, tab }: { section: string; name: string | undefined; tab: string | undefined }) {
  const [error] = useErrorBoundary(reportError);
  if (error) return <ProblemNotice problem={{ ...problemOf(error), advice: "This screen failed. Reload the page." }} />;
  switch (section) {
    case "":
      return <Overview />;
    case "topics":
      return name === undefined ? <TopicList /> : <TopicScreen name={name} tab={tab} />;
    case "groups":
      return name === undefined ? <GroupList /> : <GroupScreen id={name} />;
    case "queues":
      return name === undefined ? <QueueList /> : <QueueScreen id={name} tab={tab} />;
    case "replay":
      return name === "runs" && tab !== undefined ? <RunScreen id={tab} /> : <ReplayScreen tab={name} />;
    default:
      return (
        <Empty title="No such page">
          <a href="#/">Go to the overview</a>
        </Empty>
      );
  }
}
