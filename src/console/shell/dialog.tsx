/** A modal dialog, closed by Esc or a click outside. */
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { opened } from './dialogs.ts';

export function Dialog({ name, children }: { readonly name: string; readonly children: ComponentChildren }) {
  const box = useRef<HTMLDialogElement>(null);
  // Open before paint, so that keystrokes typed right after the shortcut are not lost.
  useLayoutEffect(() => box.current?.showModal(), []);
  return (
    <dialog
      ref={box}
      class="box"
      aria-label={name}
      onClose={() => (opened.value = null)}
      onClick={({ target }) => {
        if (target === box.current) box.current?.close();
      }}
    >
      <div>{children}</div>
    </dialog>
  );
}
