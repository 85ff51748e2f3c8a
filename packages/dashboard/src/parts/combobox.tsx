import { type KeyboardEvent, type ReactNode, useId, useState } from "react";
import styles from "./combobox.module.css";

export interface Offer {
  readonly key: string;
  /** What kind of thing it is: in front, in a quieter colour. */
  readonly kind: string;
  readonly text: string;
  readonly take: () => void;
}

interface ComboboxProps {
  readonly label: string;
  readonly icon: ReactNode;
  /** What a text can mean, the likeliest first. */
  readonly offersFor: (text: string) => readonly Offer[];
  /** Offers stand in the page, not above it. */
  readonly isOpen?: boolean;
  /** Found by the shortcut for searching. */
  readonly isSearch?: boolean;
  readonly onText?: (text: string) => void;
}

/** A field that offers what its text can mean. Arrows choose, Enter takes, Escape empties. */
export function Combobox({
  label,
  icon,
  offersFor,
  isOpen = false,
  isSearch,
  onText,
}: ComboboxProps) {
  const listId = useId();
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  const offers = offersFor(text.trim());
  const change = (next: string) => {
    setText(next);
    onText?.(next.trim());
    setChosen(0);
  };
  const take = (offer: Offer) => {
    change("");
    offer.take();
  };
  const onKeyDown = (event: KeyboardEvent<HTMLInputElement>) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const offer = offers[chosen];
    if (step !== undefined && offers.length > 0) {
      event.preventDefault();
      const next = (chosen + step + offers.length) % offers.length;
      setChosen(next);
      document.getElementById(`${listId}-${next}`)?.scrollIntoView({ block: "nearest" });
    } else if (event.key === "Enter" && offer !== undefined) take(offer);
    else if (event.key === "Escape" && !isOpen) {
      if (text === "") event.currentTarget.blur();
      change("");
    }
  };
  return (
    <div className={`${styles.combobox} ${isOpen ? styles.open : ""}`}>
      {icon}
      <input
        {...(isSearch === true && { "data-search": true })}
        type="text"
        role="combobox"
        aria-label={label}
        aria-expanded={offers.length > 0}
        aria-controls={listId}
        aria-activedescendant={offers.length > 0 ? `${listId}-${chosen}` : undefined}
        placeholder={label}
        autoComplete="off"
        spellCheck={false}
        autoFocus={isOpen}
        value={text}
        onChange={(event) => change(event.target.value)}
        onKeyDown={onKeyDown}
      />
      <ul
        id={listId}
        role="listbox"
        aria-label="Meanings"
        className={styles.offers}
        hidden={offers.length === 0}
      >
        {offers.map((offer, index) => (
          <li
            key={offer.key}
            id={`${listId}-${index}`}
            role="option"
            aria-selected={index === chosen}
            onPointerDown={(event) => event.preventDefault()}
            onClick={() => take(offer)}
          >
            <span>{offer.kind}</span> {offer.text}
          </li>
        ))}
      </ul>
    </div>
  );
}
