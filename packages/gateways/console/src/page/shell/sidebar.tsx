// Navigation, the theme, and the current user.

import type { Session } from "@varve/rest-api";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { needsLogin, request } from "../api/request.ts";
import { useAction } from "../api/use-action.ts";
import { useStore } from "../store.ts";
import { sentence } from "../text/format.ts";
import { Segmented } from "../ui/controls.tsx";
import { Notice } from "../ui/states.tsx";
import { ZoneSwitch } from "../ui/time.tsx";
import { requireReauthentication } from "./oidc.ts";
import { useDenial } from "./permissions.ts";
import { useRoute } from "./router.ts";
import { type Section, sections, startPath } from "./sections.tsx";
import { Shortcuts } from "./shortcuts.tsx";
import { announceLoginChange } from "./tabs.ts";
import { chooseTheme, theme, themes } from "./theme.ts";

export function Sidebar({ session, isOnline }: { session: Session; isOnline: boolean }) {
  const [current = ""] = useRoute().segments;
  const logout = useAction();
  // On a narrow screen, the menu shows all sections and the footer.
  const [isMenuOpen, setMenuOpen] = useState(false);
  const nav = useRef<HTMLElement>(null);
  useLayoutEffect(() => setMenuOpen(false), [current]);
  useLayoutEffect(() => {
    const row = nav.current!;
    const centerCurrent = () => {
      const link = row.querySelector<HTMLElement>("[aria-current]");
      if (link !== null) row.scrollLeft = link.offsetLeft - (row.clientWidth - link.clientWidth) / 2;
    };
    // An observer also reports the initial size.
    const observer = new ResizeObserver(centerCurrent);
    observer.observe(row);
    return () => observer.disconnect();
  }, [current]);
  const logOut = async () => {
    // The logout can succeed without a response.
    if (session.person !== undefined) requireReauthentication();
    await request("DELETE", "/session");
    announceLoginChange();
    needsLogin.set(true);
  };
  const isAnonymous = session.mechanism === "none";
  return (
    <aside class="sidebar">
      <a class="brand" href={`#/${startPath()}`} aria-label="Varve">
        <img src="icon.svg" alt="" />
        <span>Varve</span>
      </a>
      <nav ref={nav} aria-label="Sections">
        {sections.map((section) => (
          <SectionLink key={section.name} section={section} isCurrent={section.path === current} />
        ))}
      </nav>
      <button
        type="button"
        class="menu"
        aria-label="Menu"
        aria-expanded={isMenuOpen}
        onClick={() => setMenuOpen(!isMenuOpen)}
      >
        <svg viewBox="0 0 24 24" aria-hidden="true">
          <path d="M4 6h16M4 12h16M4 18h16" />
        </svg>
      </button>
      <footer>
        <div>
          <span class={`dot ${isOnline ? "good" : "bad"}`} />
          Node {session.nodeId}
          {!isAnonymous && <strong> · {session.user}</strong>}
          {session.person !== undefined && <div>{session.person}</div>}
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
        {logout.problem && (
          <Notice tone="bad">
            <strong>You are still logged in.</strong> {sentence(logout.problem.detail)}
          </Notice>
        )}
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
  return (
    <a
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
