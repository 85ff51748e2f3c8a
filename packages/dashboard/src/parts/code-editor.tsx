/** The large part of the editor for JSON and YAML; loaded when someone edits. */
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { json } from "@codemirror/lang-json";
import { yaml } from "@codemirror/lang-yaml";
import {
  bracketMatching,
  HighlightStyle,
  indentUnit,
  syntaxHighlighting,
  syntaxTree,
} from "@codemirror/language";
import { type Diagnostic, linter, setDiagnostics } from "@codemirror/lint";
import { EditorState, type Text } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import type { SyntaxNode } from "@lezer/common";
import { tags } from "@lezer/highlight";
import { useEffect, useLayoutEffect, useRef, useState } from "react";
import { hasOpaque } from "../../../sdk/src/values/opaque.ts";
import { jsonFault } from "../json/json-fault.ts";
import { schemaFaults } from "../json/schema-faults.ts";
import styles from "./json-editor.module.css";

export interface LineFault {
  /** From 1; 0 where it has no place. */
  readonly line: number;
  readonly message: string;
}

export interface JsonEditorProps {
  readonly label: string;
  readonly value: string;
  /** Absent: the text can only be read. */
  readonly onChange?: (value: string) => void;
  /** Faults against it are marked in the text. */
  readonly schema?: unknown;
  /** The text is YAML, and these are its faults. */
  readonly yamlFaults?: readonly LineFault[];
}

/** Longer texts are not checked at each pause in typing. */
const CHECKED_CHARACTERS_MAX = 200_000;

const SHOWN_FAULTS = 5;

const LOOK = EditorView.theme({
  "&": { color: "var(--ink)", fontSize: "0.8125rem", minHeight: "12rem", maxHeight: "60vh" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.6", overflow: "auto" },
  ".cm-content": { padding: "0.75rem 0", caretColor: "var(--ink)" },
  ".cm-gutters": {
    border: "0",
    background: "none",
    color: "var(--ink-faint)",
    paddingLeft: "0.5rem",
  },
  ".cm-line": { padding: "0 1rem" },
  ".cm-matchingBracket": { background: "var(--chosen) !important" },
  ".cm-tooltip": {
    border: "1px solid var(--line)",
    borderRadius: "0.375rem",
    background: "var(--surface)",
    boxShadow: "var(--shadow)",
  },
  ".cm-diagnostic": { padding: "0.5rem 0.75rem", fontFamily: "var(--font)", borderLeft: "0" },
  ".cm-lintRange-error": {
    backgroundImage: "none",
    textDecoration: "underline wavy var(--red)",
    textUnderlineOffset: "3px",
  },
});

const COLOURS = HighlightStyle.define([
  { tag: tags.string, color: "var(--green)" },
  { tag: [tags.number, tags.bool, tags.null], color: "var(--blue)" },
  { tag: tags.comment, color: "var(--ink-faint)" },
  { tag: tags.definition(tags.propertyName), color: "var(--blue)" },
  { tag: tags.propertyName, color: "var(--ink)" },
]);

export function CodeEditor({ label, value, onChange, schema, yamlFaults }: JsonEditorProps) {
  const isYaml = yamlFaults !== undefined;
  const [faults, setFaults] = useState<readonly string[]>([]);
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<EditorView>(undefined);
  const isReadOnly = onChange === undefined;
  const change = useRef(onChange);
  useEffect(() => {
    change.current = onChange;
  });
  useEffect(() => {
    if (host.current === null) return undefined;
    // In a shadow root the editor needs no <style>, which the content security policy forbids.
    const root = host.current.shadowRoot ?? host.current.attachShadow({ mode: "open" });
    const view = new EditorView({
      root,
      parent: root,
      state: EditorState.create({
        doc: value,
        extensions: [
          history(),
          isYaml ? [yaml(), lineNumbers()] : json(),
          bracketMatching(),
          // Also those that turn the direction of text.
          highlightSpecialChars(),
          EditorState.readOnly.of(isReadOnly),
          indentUnit.of("  "),
          syntaxHighlighting(COLOURS),
          isYaml
            ? []
            : linter(({ state }) => {
                const found = diagnosticsOf(state, schema);
                setFaults([...new Set(found.map(({ message }) => message))]);
                return found;
              }),
          // Tab moves on to the next field, as everywhere.
          keymap.of([...defaultKeymap, ...historyKeymap]),
          EditorView.domEventHandlers({ beforeinput: typeOver }),
          EditorView.lineWrapping,
          EditorView.contentAttributes.of({ "aria-label": label }),
          EditorView.updateListener.of(({ docChanged, state }) => {
            if (docChanged) change.current?.(state.doc.toString());
          }),
          LOOK,
        ],
      }),
    });
    editor.current = view;
    return () => view.destroy();
    // A new schema is a new task: the editor starts anew, with the text that there is.
  }, [label, schema, isReadOnly, isYaml]);
  useEffect(() => {
    const view = editor.current;
    if (view === undefined || yamlFaults === undefined) return;
    const { doc } = view.state;
    const marks = yamlFaults.map(({ line, message }): Diagnostic => {
      const { from, to } = doc.line(Math.min(doc.lines, Math.max(1, line)));
      return { from, to, message, severity: "error" };
    });
    view.dispatch(setDiagnostics(view.state, marks));
  }, [yamlFaults]);
  const shown =
    yamlFaults?.map(({ line, message }) => (line === 0 ? message : `Line ${line}: ${message}`)) ??
    faults;
  // Before the next key: a later effect would take back what was typed since.
  useLayoutEffect(() => {
    const view = editor.current;
    if (view === undefined || view.state.doc.toString() === value) return;
    view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: value } });
  }, [value]);
  return (
    <>
      <div ref={host} />
      <div className={styles.faults} role="status" aria-label="Faults">
        {shown.slice(0, SHOWN_FAULTS).map((fault) => (
          <p key={fault}>{fault}</p>
        ))}
      </div>
    </>
  );
}

/**
 * Replaces selected text. Left to itself, Chromium keeps the colour of the old text by an inline style, which the content
 * security policy forbids.
 */
function typeOver({ data, inputType, isComposing }: InputEvent, view: EditorView): boolean {
  const isTyped = inputType === "insertText" && !isComposing;
  if (!isTyped || data === null || view.state.selection.main.empty) return false;
  const change = view.state.replaceSelection(data);
  view.dispatch(change, { userEvent: "input.type", scrollIntoView: true });
  return true;
}

function diagnosticsOf(state: EditorState, schema: unknown): readonly Diagnostic[] {
  if (state.doc.length > CHECKED_CHARACTERS_MAX) return [];
  const text = state.doc.toString();
  const fault = jsonFault(text);
  if (fault !== undefined) {
    const at = Math.min(fault.at, state.doc.length);
    return [{ ...lineAround(state.doc, at), severity: "error", message: fault.message }];
  }
  // The schema describes the value, not what stands in for it.
  if (hasOpaque(text)) return [];
  return schemaFaults(schema, JSON.parse(text)).map(({ path, message }) => ({
    ...rangeOf(state, path),
    severity: "error",
    message: path.length === 0 ? message : `${path.join(".")}: ${message}`,
  }));
}

function lineAround(doc: Text, at: number): { readonly from: number; readonly to: number } {
  const { from, to } = doc.lineAt(at);
  return { from: Math.min(at, to), to: Math.max(at, to, from + 1 > doc.length ? from : from + 1) };
}

const VALUES: readonly string[] = ["True", "False", "Null", "Number", "String", "Object", "Array"];

function valuesIn(node: SyntaxNode): readonly SyntaxNode[] {
  const found: SyntaxNode[] = [];
  for (let child = node.firstChild; child !== null; child = child.nextSibling) {
    if (VALUES.includes(child.name)) found.push(child);
  }
  return found;
}

/** Where in the text a value stands; of one of several lines only the first. */
function rangeOf(state: EditorState, path: readonly string[]): { from: number; to: number } {
  let [node] = valuesIn(syntaxTree(state).topNode);
  for (const part of path) {
    if (node === undefined) break;
    node =
      node.name === "Array"
        ? valuesIn(node)[Number(part)]
        : node
            .getChildren("Property")
            .filter(({ firstChild: name }) => name !== null && nameOf(state, name) === part)
            .flatMap(valuesIn)[0];
  }
  const { from = 0, to = state.doc.length } = node ?? {};
  return { from, to: Math.min(to, state.doc.lineAt(from).to) };
}

function nameOf(state: EditorState, { from, to }: SyntaxNode): unknown {
  return JSON.parse(state.sliceDoc(from, to));
}
