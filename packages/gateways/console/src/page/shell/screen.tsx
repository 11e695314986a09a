// Maps the URL to a screen.

import { useErrorBoundary, useLayoutEffect, useRef } from "preact/hooks";
import { problemOf } from "../api/request.ts";
import { Empty, ProblemNotice } from "../ui/states.tsx";
import { Restricted } from "./permitted.tsx";
import { useRoute } from "./router.ts";
import { type Place, sections } from "./sections.tsx";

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

function Section({ section, ...place }: Place & { section: string }) {
  const [error] = useErrorBoundary(reportError);
  if (error) return <ProblemNotice problem={{ ...problemOf(error), advice: "This screen failed. Reload the page." }} />;
  const found = sections.find(({ path }) => path === section);
  if (found === undefined) {
    return (
      <Empty title="No such page">
        <a href="#/">Go to the overview</a>
      </Empty>
    );
  }
  return (
    <Restricted title={found.name} needs={found.needs ?? []}>
      {found.screen(place)}
    </Restricted>
  );
}
