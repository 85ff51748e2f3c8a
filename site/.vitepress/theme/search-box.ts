/** The search dialog. VitePress's own cannot rank by synonyms and pages, nor share its ranking with `baton mcp`. */
import { withBase } from "vitepress";
import { computed, defineComponent, h, onMounted, ref, shallowRef, watch, type VNode } from "vue";

import { createSearch, type Hit, type Search } from "../../../packages/server/src/manual/search.ts";

const LABEL = "Search the manual";

export const SearchBox = defineComponent(() => {
  const dialog = ref<HTMLDialogElement>();
  const input = ref<HTMLInputElement>();
  const search = shallowRef<Search>();
  const question = ref("");
  const isHydrated = ref(false);
  const chosen = ref(0);
  const loadingText = ref("Loading …");
  const hits = computed(() => search.value?.(question.value) ?? []);
  watch(hits, () => (chosen.value = 0));
  onMounted(() => {
    addEventListener("keydown", openByKey);
    isHydrated.value = true;
  });

  async function open(): Promise<void> {
    dialog.value?.showModal();
    input.value?.select();
    try {
      search.value ??= createSearch(await (await fetch(withBase("/passages.json"))).json());
    } catch {
      loadingText.value = "Cannot load the index. Is the server running?";
    }
  }

  function openByKey(event: KeyboardEvent): void {
    const isShortcut = event.key === (event.ctrlKey || event.metaKey ? "k" : "/");
    if (!isShortcut || dialog.value?.open) return;
    event.preventDefault();
    void open();
  }

  function onKeydown(event: KeyboardEvent): void {
    const step = { ArrowDown: 1, ArrowUp: hits.value.length - 1, Enter: 0 }[event.key];
    if (step === undefined || hits.value.length === 0 || event.isComposing) return;
    event.preventDefault();
    chosen.value = (chosen.value + step) % hits.value.length;
    const link = document.getElementById(`hit-${chosen.value}`);
    if (event.key === "Enter") link?.click();
    else link?.scrollIntoView({ block: "nearest" });
  }

  function onClick({ target }: MouseEvent): void {
    if (target !== input.value && target !== dialog.value) dialog.value?.close();
  }

  /** A selection that ends on the backdrop also counts as a click on it. */
  function onMousedown({ target }: MouseEvent): void {
    if (target === dialog.value) dialog.value?.close();
  }

  function status(): string {
    if (search.value === undefined) return loadingText.value;
    return question.value !== "" && hits.value.length === 0 ? "Nothing found." : "";
  }

  return (): VNode =>
    h("div", { class: "manual-search" }, [
      h("button", { "aria-label": LABEL, disabled: !isHydrated.value, onClick: open }, [
        "Search",
        h("kbd", "/"),
      ]),
      h("dialog", { ref: dialog, "aria-label": LABEL, onClick, onMousedown }, [
        h("input", {
          ref: input,
          role: "combobox",
          placeholder: "Ask, for example: run a job every night",
          "aria-label": LABEL,
          "aria-controls": "hits",
          "aria-expanded": hits.value.length > 0,
          "aria-activedescendant": hits.value.length > 0 ? `hit-${chosen.value}` : undefined,
          onInput: () => (question.value = input.value?.value ?? ""),
          onKeydown,
        }),
        h("p", { role: "status" }, status()),
        h(
          "div",
          { id: "hits", role: "listbox", "aria-label": "Pages" },
          hits.value.map((hit, index) => hitLink(hit, index, index === chosen.value)),
        ),
      ]),
    ]);
});

function hitLink(hit: Hit, index: number, isChosen: boolean): VNode {
  const href = withBase(`/${hit.page.replace(/md$/, "html")}#${hit.anchor}`);
  return h("a", { id: `hit-${index}`, role: "option", "aria-selected": isChosen, href }, [
    h("strong", [...new Set([hit.pageTitle, hit.title])].join(" › ")),
    hit.excerpt,
  ]);
}
