// The page's entry point.

import { render } from "preact";
import { needsLogin } from "./api/request.ts";
import { App } from "./shell/app.tsx";
import { hasOidcResponse } from "./shell/oidc.ts";
import { applyTheme } from "./shell/theme.ts";

applyTheme();
needsLogin.set(hasOidcResponse());
render(<App />, document.getElementById("root")!);
