/** Idempotency keys for forms: resending the same body reuses its key, so a retry after a lost response has no second effect. */
import { useRef } from 'preact/hooks';
import { GENERATED_KEY_PREFIX } from '../../lib/generated-key-prefix.ts';

export function useKeyOf(): (body: object) => string {
  const last = useRef({ text: '', key: '' });
  return (body) => {
    const text = JSON.stringify(body);
    if (last.current.text !== text) last.current = { text, key: GENERATED_KEY_PREFIX + randomKey() };
    return last.current.key;
  };
}

/** `randomUUID` is unavailable outside secure contexts. */
function randomKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
