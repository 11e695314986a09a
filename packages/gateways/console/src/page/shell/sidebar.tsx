// Navigation, the theme, and the current user.

import type { Session } from "@varve/rest-api";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { needsLogin, request } from "../api/request.ts";
import { useAction } from "../api/use-action.ts";
import { useStore } from "../store.ts";
import { Segmented } from "../ui/controls.tsx";
import { ZoneSwitch } from "../ui/time.tsx";
import { useDenial } from "./permissions.ts";
import { useRoute } from "./router.ts";
import { type Section, sections, startPath } from "./sections.tsx";
import { Shortcuts } from "./shortcuts.tsx";
import { chooseTheme, theme, themes } from "./theme.ts";

export function Sidebar({ session, isOnline }: { session: Session; isOnline: boolean }) {
  const [current = ""] = useRoute().segments;
  const logout = useAction();
  // On a narrow screen, the footer opens below the navigation.
  const [isMenuOpen, setMenuOpen] = useState(false);
  const logOut = async () => {
    await request("DELETE", "/session");
    needsLogin.set(true);
  };
  const isAnonymous = session.mechanism === "none";
  return (
    <aside class="sidebar">
      <a class="brand" href={`#/${startPath()}`} aria-label="Varve">
        <img src="icon.svg" alt="" />
        <span>Varve</span>
      </a>
      <nav aria-label="Sections">
        {sections.map((section) => (
          <SectionLink key={section.name} section={section} isCurrent={section.path === current} />
        ))}
      </nav>
      <button
        type="button"
        class="menu"
        aria-label="Session and theme"
        aria-expanded={isMenuOpen}
        onClick={() => setMenuOpen(!isMenuOpen)}
      >
        <svg viewBox="0 0 24 24" aria-hidden="true">
          <path d="M12 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8zM4 21c0-8 16-8 16 0" />
        </svg>
      </button>
      <footer>
        <div>
          <span class={`dot ${isOnline ? "good" : "bad"}`} />
          Node {session.nodeId}
          {!isAnonymous && <strong> · {session.user}</strong>}
        </div>
        <div class="row">
          <Shortcuts />
          <ZoneSwitch />
          {session.accessControl !== "off" && session.mechanism !== "certificate" && (
            <button
              type="button"
              class="link"
              onClick={() => (isAnonymous ? needsLogin.set(true) : logout.run(logOut))}
            >
              {isAnonymous ? "Log in" : "Log out"}
            </button>
          )}
        </div>
        <Segmented label="Theme" options={themes} value={useStore(theme)} onChange={chooseTheme} />
      </footer>
    </aside>
  );
}

function SectionLink({
  section: { name, path, icon, needs = [] },
  isCurrent,
}: {
  section: Section;
  isCurrent: boolean;
}) {
  const denial = useDenial(...needs);
  const link = useRef<HTMLAnchorElement>(null);
  useLayoutEffect(() => {
    if (isCurrent) link.current!.scrollIntoView({ block: "nearest", inline: "center" });
  }, [isCurrent]);
  return (
    <a
      ref={link}
      href={`#/${path}`}
      class={denial && "denied"}
      title={denial?.reason}
      aria-current={isCurrent ? "page" : undefined}
    >
      <svg viewBox="0 0 24 24" aria-hidden="true">
        <path d={icon} />
      </svg>
      {name}
    </a>
  );
}
