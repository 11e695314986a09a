// Form controls.

import type { ComponentChildren } from "preact";
import { useId, useState } from "preact/hooks";

export { optionalNumber, pairsOf } from "../text/form-values.ts";

interface Binding {
  readonly value: string;
  onChange(value: string): void;
}

/** Holds the text of a form's fields. The second result gives the props that bind a control to one. */
export function useFields<Name extends string>(initial: Readonly<Record<Name, string>>) {
  const [values, setValues] = useState(initial);
  const bind = (name: Name): Binding => ({
    value: values[name],
    onChange: (value) => setValues((last) => ({ ...last, [name]: value })),
  });
  return [values, bind, setValues] as const;
}

export function Form(props: { class: string; onSubmit(): void; children: ComponentChildren }) {
  const submit = (event: Event) => {
    event.preventDefault();
    props.onSubmit();
  };
  // Holding Enter down would confirm a preview unseen.
  const ignoreRepeat = (event: KeyboardEvent) => event.repeat && event.key === "Enter" && event.preventDefault();
  return (
    <form class={props.class} onSubmit={submit} onKeyDown={ignoreRepeat}>
      {props.children}
    </form>
  );
}

interface TextFieldProps extends Binding {
  readonly label: string;
  readonly hint?: string;
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly type?: "password" | "search" | "number";
  readonly autocomplete?: string;
  /** A number of rows, which turns the field into a text area. */
  readonly rows?: number;
}

export function TextField({ label, hint, onChange, rows, type, autocomplete = "off", ...rest }: TextFieldProps) {
  const id = useId();
  const onInput = (event: Event) => onChange((event.target as HTMLInputElement).value);
  const shared = { ...rest, id, onInput, autocomplete, spellcheck: false, "aria-describedby": hint && `${id}-hint` };
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {rows === undefined ? <input {...shared} type={type as "text"} /> : <textarea {...shared} rows={rows} />}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

interface Choice<T> {
  readonly label: string;
  readonly value: T;
  onChange(value: NoInfer<T>): void;
}

/** A labelled drop-down list. */
export function ChoiceField<T extends string>(props: Choice<T> & { choices: (readonly [value: T, text: string])[] }) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{props.label}</label>
      <select id={id} value={props.value} onChange={(event) => props.onChange(event.currentTarget.value as T)}>
        {props.choices.map(([value, text]) => (
          <option key={value} value={value}>
            {text}
          </option>
        ))}
      </select>
    </div>
  );
}

/** A drop-down list of names. The empty value stands for "All". */
export function SelectField({ options, ...field }: Binding & { label: string; options: readonly string[] }) {
  return <ChoiceField {...field} choices={[["", "All"], ...options.map((name) => [name, name] as const)]} />;
}

export function Segmented<T extends string>(props: Choice<T> & { options: readonly T[] }) {
  return (
    <fieldset class="segmented" aria-label={props.label}>
      {props.options.map((option) => (
        <button key={option} type="button" aria-pressed={option === props.value} onClick={() => props.onChange(option)}>
          {option}
        </button>
      ))}
    </fieldset>
  );
}

/** A visible label for a group of controls that has its own accessible name. */
export function Labelled({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    <div class="field">
      <span aria-hidden="true">{label}</span>
      {children}
    </div>
  );
}
