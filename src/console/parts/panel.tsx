/** The detail panel beside a list. It has its own URL, covers the list on a phone, and closes with Esc. */
import type { ComponentChildren } from 'preact';
import { useKeys } from '../state/keys.ts';
import { go } from '../state/route.ts';
import { Icon } from './icon.tsx';

const closeItem = (): void => go({ id: null });

export function Panel({
  title,
  state,
  actions,
  facts = [],
  footer,
  onClose: close = closeItem,
  children,
}: {
  /** The name of the item. */
  readonly title: string;
  /** The item's state: an icon and a few words. */
  readonly state?: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** Name-value pairs, shown two per line. */
  readonly facts?: readonly (readonly [string, ComponentChildren])[];
  /** Below the facts. */
  readonly footer?: ComponentChildren;
  /** Default: closes the route's item. */
  readonly onClose?: () => void;
  /** One `<section class="region">` per topic. */
  readonly children?: ComponentChildren;
}) {
  useKeys({ Escape: close });
  return (
    <aside class="panel" aria-label={title} tabIndex={-1}>
      <section class="region">
        <div class="title">
          <div>
            <h1>{title}</h1>
            {state !== undefined && <p>{state}</p>}
          </div>
          <div class="pair">
            {actions}
            <button class="button plain close" aria-label="Close" onClick={close}>
              <Icon of="dead" />
            </button>
          </div>
        </div>
        {facts.length > 0 && (
          <dl class="facts">
            {facts.map(([name, value]) => (
              <>
                <dt>{name}</dt>
                <dd>{value}</dd>
              </>
            ))}
          </dl>
        )}
        {footer}
      </section>
      {children}
    </aside>
  );
}
