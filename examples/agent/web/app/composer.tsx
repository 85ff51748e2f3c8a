/** The form for a new message and its files. */
import { convertFileListToFileUIParts, type FileUIPart } from "ai";
import { useState, type ReactNode, type SyntheticEvent } from "react";

import type { ChatProps } from "./message.tsx";

export function Composer({ chat, isBusy }: ChatProps): ReactNode {
  const [text, setText] = useState("");
  const [files, setFiles] = useState<FileUIPart[]>([]);
  const hasText = text.trim() !== "";

  async function attach(input: HTMLInputElement): Promise<void> {
    const added = await convertFileListToFileUIParts(input.files ?? undefined);
    setFiles((earlier) => [...earlier, ...added]);
    input.value = "";
  }

  function send(event: SyntheticEvent): void {
    event.preventDefault();
    if (isBusy) return;
    void chat.sendMessage(hasText ? { text, files } : { files });
    setText("");
    setFiles([]);
  }

  return (
    <form className="composer" onSubmit={send}>
      {files.length > 0 && (
        <div className="attachments">
          {files.map((file, index) => (
            <button
              key={index}
              type="button"
              aria-label={`Remove ${file.filename}`}
              onClick={() => setFiles(files.toSpliced(index, 1))}
            >
              {file.filename} ×
            </button>
          ))}
        </div>
      )}
      <label className="attach" title="Attach a photo">
        +
        <input
          type="file"
          aria-label="Attach a photo"
          accept="image/*"
          multiple
          onChange={({ target }) => void attach(target)}
        />
      </label>
      <input
        aria-label="Message"
        placeholder="Write a message"
        autoComplete="off"
        value={text}
        onChange={({ target }) => setText(target.value)}
      />
      {isBusy ? (
        <button key="stop" type="button" onClick={() => void chat.stop()}>
          Stop
        </button>
      ) : (
        <button key="send" className="primary" disabled={!hasText && files.length === 0}>
          Send
        </button>
      )}
    </form>
  );
}
