// The login form. The URL is left alone, so that a deep link opens after the login.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, alerts, needsLogin, problemOf, request } from "../api/request.ts";
import { useAction } from "../api/use-action.ts";
import { WorkButton } from "../ui/action-button.tsx";
import { Form, Segmented, TextField, useFields } from "../ui/controls.tsx";
import { useTitle } from "../ui/page.tsx";
import { ProblemNotice } from "../ui/states.tsx";
import { finishOidcLogin, hasOidcResponse, oidcProvider, startOidcLogin } from "./oidc.ts";
import { announceLoginChange } from "./tabs.ts";

const methods = ["Password", "Token"] as const;
const lostCookie = {
  detail: "the login succeeded, but the next request did not have it",
  advice: "Allow cookies for this site. A proxy must pass them on, and keep each browser on one node.",
};

export function Login() {
  const [method, setMethod] = useState<(typeof methods)[number]>("Password");
  const [{ username, password, token }, bind] = useFields({ username: "", password: "", token: "" });
  const action = useAction();
  const oidcAction = useAction();
  const page = useRef<HTMLElement>(null);
  useTitle("Log in");
  useLayoutEffect(() => {
    page.current!.querySelector<HTMLElement>(".provider, input")!.focus();
    if (hasOidcResponse()) oidcAction.run(() => finishOidcLogin().then(openConsole));
  }, []);
  const logIn = async () => {
    await request("POST", "/session", method === "Token" ? { token } : { username: username.trim(), password });
    await openConsole();
  };
  return (
    <main class="login" ref={page}>
      <Form class="card padded stack" onSubmit={() => action.run(logIn)}>
        <h1 class="brand">
          <img src="icon.svg" alt="" />
          Log in to Varve
        </h1>
        {oidcProvider !== "" && (
          <WorkButton
            label={`Log in with ${oidcProvider}`}
            class="primary provider"
            action={oidcAction}
            work={startOidcLogin}
          />
        )}
        <ProblemNotice problem={oidcAction.problem} />
        {oidcProvider !== "" && <div class="divider muted">or</div>}
        <Segmented label="Login method" options={methods} value={method} onChange={setMethod} />
        {method === "Token" ? (
          <TextField label="JSON Web Token" type="password" required {...bind("token")} />
        ) : (
          <>
            <TextField label="User name" autocomplete="username" required {...bind("username")} />
            <TextField
              label="Password"
              type="password"
              autocomplete="current-password"
              required
              {...bind("password")}
            />
          </>
        )}
        <ProblemNotice problem={action.problem} />
        <button type="submit" class={oidcProvider === "" ? "primary" : undefined} aria-busy={action.isBusy}>
          Log in
        </button>
      </Form>
    </main>
  );
}

/** Leaves the login screen once the node has seen the new cookie. */
async function openConsole(): Promise<void> {
  await request("GET", "/session").catch((error: unknown) => {
    throw problemOf(error).status === 401 ? new ApiError({ ...problemOf(error), ...lostCookie }) : error;
  });
  announceLoginChange();
  alerts.set([]);
  needsLogin.set(false);
}
