// Navigation, the theme, and the current user.

import type { Session } from "@varve/rest-api";
import { needsLogin, request } from "../api/request.ts";
import { useAction } from "../api/use-action.ts";
import { useStore } from "../store.ts";
import { Segmented } from "../ui/controls.tsx";
import { useRoute } from "./router.ts";
import { sections } from "./sections.ts";
import { Shortcuts } from "./shortcuts.tsx";
import { chooseTheme, theme, themes } from "./theme.ts";

export function Sidebar({ session, isOnline }: { session: Session; isOnline: boolean }) {
  const [current = ""] = useRoute().segments;
  const logout = useAction();
  const logOut = async () => {
    await request("DELETE", "/session");
    needsLogin.set(true);
  };
  const isAnonymous = session.mechanism === "none";
  return (
    <aside class="sidebar">
      <a class="brand" href="#/">
        <img src="icon.svg" alt="" />
        Varve
      </a>
      <nav aria-label="Sections">
        {sections.map(({ name, path, icon }) => (
          <a key={name} href={`#/${path}`} aria-current={path === current ? "page" : undefined}>
            <svg viewBox="0 0 24 24" aria-hidden="true">
              <path d={icon} />
            </svg>
            {name}
          </a>
        ))}
      </nav>
      <footer>
        <div>
          <span class={`dot ${isOnline ? "good" : "bad"}`} />
          Node {session.nodeId}
          {!isAnonymous && <strong> · {session.user}</strong>}
        </div>
        <div class="row">
          <Shortcuts />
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
