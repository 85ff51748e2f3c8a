import { Fragment, type ReactNode, useMemo, useState } from "react";
import {
  type OpaqueValue,
  opaqueValuesIn,
  piecesOf,
  unescapeOpaque,
} from "../../../sdk/src/values/opaque.ts";
import { addressOf } from "../api/client.ts";
import { formatJson, visibleText, withoutCiphertexts } from "../json/format-json.ts";
import { Button } from "./button.tsx";
import { Copy } from "./copy.tsx";
import { JsonEditor } from "./json-editor.tsx";
import styles from "./json-view.module.css";

/** What a screen shows at once; a mebibyte on one line would halt the page for seconds. */
const SHOWN_CHARACTERS_MAX = 20_000;
const TOKENS = /("(?:[^"\\]|\\.)*")(\s*:)?|-?\d[\w.+-]*|\b(?:true|false|null)\b/g;

interface JsonViewProps {
  /** JSON text. */
  readonly text: string;
  readonly what: string;
}

/** JSON as text, laid out and coloured. Never HTML, never rounded. */
export function JsonView({ text, what }: JsonViewProps) {
  const [isWhole, setWhole] = useState(false);
  const formatted = useMemo(
    () =>
      isWhole
        ? formatJson(describedJson(text))
        : formatJson(withoutCiphertexts(text), SHOWN_CHARACTERS_MAX),
    [text, isWhole],
  );
  const isCut = formatted.length > SHOWN_CHARACTERS_MAX;
  // The editor draws only what is on the screen, of one long line, too.
  if (isWhole) return <JsonEditor label={what} value={formatted} />;
  const shown = formatted.slice(0, SHOWN_CHARACTERS_MAX);
  const behindCut = isCut ? opaqueValuesIn(text).slice(opaqueValuesIn(shown).length) : [];
  return (
    <div className={styles.frame}>
      <div className={styles.copy}>
        <Copy text={text} what={what} />
      </div>
      {/* Focusable, so that the keyboard can scroll it. */}
      <pre className={styles.text} tabIndex={0} role="region" aria-label={what}>
        {withOpaqueValues(shown, coloured)}
        {isCut && "…"}
        {withOpaqueValues(behindCut.map((value) => `\n${value.text} …`).join(""))}
      </pre>
      {isCut && (
        <Button look="quiet" onClick={() => setWhole(true)}>
          Show all {sizeText(text.length)}
        </Button>
      )}
    </div>
  );
}

/** JSON text, with a description in place of each stored or encrypted value. @param show draws the rest */
export function withOpaqueValues(text: string, show: (text: string) => ReactNode = visibleText) {
  return piecesOf(text).map((part, index) => (
    <Fragment key={index}>{typeof part === "string" ? show(part) : <Opaque {...part} />}</Fragment>
  ));
}

/** The same as JSON text. A part of the fingerprint lets a comparison tell values apart. */
export function describedJson(text: string): string {
  return unescapeOpaque(text, (value) => {
    const mark =
      value.fingerprint.slice(0, 16) || value.base64.slice(0, 16) + value.base64.slice(-16);
    return JSON.stringify(`<${descriptionOf(value)} (${mark})>`);
  });
}

function descriptionOf({ stored, keyId }: OpaqueValue): string {
  return stored === undefined || keyId !== ""
    ? `Encrypted with key ${keyId}`
    : `Stored value, ${sizeText(stored.bytes)}`;
}

function Opaque(value: OpaqueValue) {
  const { stored, keyId } = value;
  if (stored === undefined || keyId !== "")
    return <span className={styles.opaque}>{descriptionOf(value)}</span>;
  return (
    <span className={styles.opaque}>
      {descriptionOf(value)}{" "}
      <a href={addressOf(`values/${stored.id}`).href} download={`${stored.id}.json`}>
        Download
      </a>
    </span>
  );
}

function coloured(text: string) {
  const parts: ReactNode[] = [];
  let at = 0;
  for (const match of text.matchAll(TOKENS)) {
    const [token, string, colon] = match;
    parts.push(text.slice(at, match.index));
    const look =
      string === undefined ? styles.value : colon === undefined ? styles.string : styles.key;
    parts.push(
      <span key={match.index} className={look}>
        {visibleText(string ?? token)}
      </span>,
      colon,
    );
    at = match.index + token.length;
  }
  parts.push(text.slice(at));
  return parts;
}

/** "12 kB", for bytes or characters. */
export function sizeText(characters: number): string {
  if (characters < 1_000) return `${characters} B`;
  return characters < 1_000_000
    ? `${Math.round(characters / 1_000)} kB`
    : `${(characters / 1_000_000).toFixed(1)} MB`;
}
