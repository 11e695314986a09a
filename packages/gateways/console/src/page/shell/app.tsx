// Finds out who the user is, and shows the login form or the console.

import type { Session } from "@varve/rest-api";
import { useEffect, useState } from "preact/hooks";
import { isReachable, needsLogin } from "../api/request.ts";
import { pollMs, useResource } from "../api/use-resource.ts";
import { useStore } from "../store.ts";
import { findBootstrap } from "../ui/copy-cli.tsx";
import { Loaded } from "../ui/states.tsx";
import { Toast } from "../ui/toast.tsx";
import { Login } from "./login.tsx";
import { loadPermissions, resetPermissions } from "./permissions.ts";
import { redirect } from "./router.ts";
import { Screen } from "./screen.tsx";
import { sectionNeeds, startPath } from "./sections.tsx";
import { Sidebar } from "./sidebar.tsx";

export function App() {
  return useStore(needsLogin) ? <Login /> : <Console />;
}

function Console() {
  const isOnline = useStore(isReachable);
  // The poll detects the node's return even on a screen that loads nothing.
  const session = useResource<Session>("/session", isOnline ? undefined : pollMs);
  useEffect(() => {
    if (session.data !== undefined) void findBootstrap(session.data);
  }, [session.data?.nodeId]);
  const isReady = useStart(session.data);
  return (
    <Loaded resource={isReady ? session : { ...session, data: undefined }}>
      {(data) => (
        <div class="layout">
          <Sidebar session={data} isOnline={isOnline} />
          <main tabIndex={-1}>
            {!isOnline && (
              <div class="banner" role="alert">
                Node {data.nodeId} is not responding. Reconnecting… You can also open the console of another broker.
              </div>
            )}
            <Screen />
          </main>
          <Toast />
        </div>
      )}
    </Loaded>
  );
}

/** Loads the permissions that the sections need, and leaves the overview if the user may not see it. */
function useStart(session: Session | undefined): boolean {
  const [isReady, setReady] = useState(false);
  useEffect(() => {
    if (session === undefined) return;
    resetPermissions(session);
    void loadPermissions(sectionNeeds).then(() => {
      if (/^#?\/?$/.test(location.hash) && startPath() !== "") redirect(`#/${startPath()}`);
      setReady(true);
    });
  }, [session?.user, session?.accessControl]);
  return isReady;
}
