/** Preserves keyboard focus. When the focused element is removed or hidden, the focus returns to one that had it earlier. */

/** Recently focused elements, latest last. */
let had: readonly HTMLElement[] = [];
const REMEMBERED = 20;

/** Call once. */
export function keepFocus(): void {
  addEventListener('focusin', ({ target }) => {
    if (target instanceof HTMLElement)
      had = [...had.filter((each) => each !== target && each.isConnected), target].slice(-REMEMBERED);
  });
  // A hidden element loses the focus in the next frame. Not every browser fires `focusout` for a removed one.
  addEventListener('focusout', () => requestAnimationFrame(look));
  new MutationObserver(() => {
    if (had.at(-1)?.isConnected === false) look();
  }).observe(document.body, { childList: true, subtree: true });
}

function look(): void {
  const last = had.at(-1);
  if (last === undefined || (document.activeElement ?? document.body) !== document.body) return;
  // The element is still there, so the user clicked on empty space.
  if (canHave(last)) return;
  const before = had.filter(canHave);
  const main = document.querySelector('main');
  const place =
    before.findLast((each) => main?.contains(each)) ??
    document.querySelector<HTMLElement>('.panel') ??
    before.at(-1) ??
    main;
  had = before;
  place?.focus({ preventScroll: true });
}

function canHave(element: HTMLElement): boolean {
  return element.isConnected && element.checkVisibility({ visibilityProperty: true });
}
