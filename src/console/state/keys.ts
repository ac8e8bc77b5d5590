/**
 * Keyboard shortcuts. The most recently mounted component takes precedence, so Esc closes a panel before it leaves the past.
 * In a text field only Esc is handled, and in a dialog no shortcuts apply.
 */
import { useLayoutEffect, useRef } from 'preact/hooks';

/** Handlers by key name, such as `Enter` or `j`. `g t` is a sequence of two keys. */
export type Keys = Readonly<Record<string, ((event: KeyboardEvent) => void) | undefined>>;

/** How long `g` waits for the second key. */
const PAUSE_MS = 1_000;

const layers: { readonly keys: Keys }[] = [];
let begun: { readonly key: string; readonly at: number } | null = null;

/** `always` holds the global shortcuts, which have the lowest precedence. */
export function listenForKeys(always: Keys): void {
  layers.unshift({ keys: always });
  addEventListener('keydown', pressed);
}

/** Registers shortcuts while the component is mounted. */
export function useKeys(keys: Keys): void {
  const latest = useRef(keys);
  latest.current = keys;
  useLayoutEffect(() => {
    const layer = {
      get keys() {
        return latest.current;
      },
    };
    layers.push(layer);
    return () => {
      layers.splice(layers.indexOf(layer), 1);
    };
  }, []);
}

function pressed(event: KeyboardEvent): void {
  const { key, target } = event;
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
  if (document.querySelector('dialog[open]') !== null) return;
  const isTyped = target instanceof Element && target.matches('input:not([type=checkbox]), textarea, select');
  if (isTyped) {
    // Esc moves the focus from the field to its container.
    if (key === 'Escape') target.closest<HTMLElement>('[tabindex="-1"]')?.focus({ preventScroll: true });
    return;
  }
  // Enter activates the focused control.
  if (key === 'Enter' && target instanceof Element && target.closest('a, button, summary') !== null) return;
  const name = begun !== null && event.timeStamp - begun.at < PAUSE_MS ? `${begun.key} ${key}` : key;
  const act = actionOf(name) ?? actionOf(key);
  begun = act === undefined && key === 'g' ? { key, at: event.timeStamp } : null;
  if (act === undefined) return;
  event.preventDefault();
  act(event);
}

function actionOf(name: string): ((event: KeyboardEvent) => void) | undefined {
  return layers.findLast(({ keys }) => keys[name] !== undefined)?.keys[name];
}
