/** Draws the Mermaid diagrams of the current page. Only a page that has one loads the library. */
import { useDark, useLocation } from '@rspress/core/runtime';
import { useEffect } from 'react';

async function draw(isDark: boolean): Promise<void> {
  const places = [...document.querySelectorAll<HTMLElement>('[data-diagram]')];
  if (places.length === 0) return;
  const { default: mermaid } = await import('mermaid');
  mermaid.initialize({ startOnLoad: false, theme: isDark ? 'dark' : 'neutral' });
  for (const [index, place] of places.entries()) {
    const { svg } = await mermaid.render(`diagram-${index}-${isDark}`, place.dataset['diagram'] ?? '');
    place.innerHTML = svg;
  }
}

export default function Diagrams(): null {
  const { pathname } = useLocation();
  const isDark = useDark();
  useEffect(() => void draw(isDark), [pathname, isDark]);
  return null;
}
