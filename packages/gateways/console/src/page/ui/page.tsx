// The building blocks of a screen: header, tabs, cards, figures and badges.

import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { url } from "../api/url.ts";
import { compact, relative } from "../text/format.ts";

export type Tone = "good" | "info" | "warn" | "bad" | "plain";

export function useTitle(title: string): void {
  useEffect(() => {
    document.title = `${title} · Varve`;
  }, [title]);
}

interface HeaderProps {
  readonly title: string;
  /** The section that the screen belongs to. */
  readonly parent?: string;
  readonly badge?: ComponentChildren;
  /** The screen's actions. */
  readonly children?: ComponentChildren;
}

export function PageHeader({ title, parent, badge, children }: HeaderProps) {
  useTitle(title);
  return (
    <header class="page-header">
      {parent && <a href={`#/${parent.toLowerCase()}`}>{parent}</a>}
      <h1>{title}</h1>
      {badge}
      <div class="row">{children}</div>
    </header>
  );
}

/** A row of tabs. `tabs` maps a path segment below `base` to its label. The empty segment is the default tab. */
export function Tabs({
  base,
  tabs,
  current = "",
}: {
  base: string;
  tabs: Readonly<Record<string, ComponentChildren>>;
  current: string | undefined;
}) {
  const selected = Object.hasOwn(tabs, current) ? current : "";
  return (
    <nav class="tabs" aria-label="Views">
      {Object.entries(tabs).map(([tab, label]) => (
        <a key={tab} href={tab === "" ? base : `${base}/${tab}`} aria-current={tab === selected ? "page" : undefined}>
          {label}
        </a>
      ))}
    </nav>
  );
}

/** A tab's label with its count, if that is known. */
export function TabCount({
  label,
  value,
  tone = "plain",
}: {
  label?: string;
  value: number | null | undefined;
  tone?: Tone;
}) {
  return (
    <>
      {label} {value != null && <Badge tone={value > 0 ? tone : "plain"}>{compact(value)}</Badge>}
    </>
  );
}

export function Card({
  title,
  actions,
  children,
}: {
  title?: string;
  actions?: ComponentChildren;
  children: ComponentChildren;
}) {
  return (
    <section class="card" aria-label={title}>
      {title && (
        <header>
          <h2>{title}</h2>
          {actions}
        </header>
      )}
      {children}
    </section>
  );
}

export function Figures({ figures }: { figures: Readonly<Record<string, ComponentChildren>> }) {
  return (
    <dl class="figures">
      {Object.entries(figures).map(([label, value]) => (
        <div key={label} class="card">
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Badge({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

/** Marks a list row whose lag or depth the node could not measure in time. */
export function FiguresAge({ row: { figuresAgeMs } }: { row: { readonly figuresAgeMs?: number | undefined } }) {
  return figuresAgeMs === undefined ? null : <Badge tone="plain">as of {relative(-figuresAgeMs)}</Badge>;
}

const linksShown = 3;

export function TopicLinks({ topics }: { topics: readonly string[] }) {
  if (topics.length === 0) return <span class="muted">–</span>;
  return (
    <span class="row">
      {topics.slice(0, linksShown).map((topic) => (
        <a key={topic} href={url`#/topics/${topic}`}>
          {topic}
        </a>
      ))}
      {topics.length > linksShown && <span class="muted">and {topics.length - linksShown} more</span>}
    </span>
  );
}
