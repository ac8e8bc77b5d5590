/** The exemptions from the strict rule that a type or its handler states. */
import { isRecord } from '../../../domain/base/fields.ts';
import type { Exemptions } from './strict-rule.ts';

/** `context` is the one that the handler gets. Its `saved` is replaced. */
export function exemptionsOf(changed: readonly string[], context: object): Exemptions {
  const patterns = changed.map((each) => each.split('*'));
  return {
    isChanged: (name) => patterns.some((pieces) => matches(name, pieces)),
    hasReadSaved: watchSaved(context),
  };
}

/** Whether the name consists of these pieces, with any text between them. */
function matches(name: string, [first = '', ...rest]: readonly string[]): boolean {
  const last = rest.pop();
  if (last === undefined || !name.startsWith(first)) return name === first && last === undefined;
  let at = first.length;
  for (const piece of rest) {
    const found = name.indexOf(piece, at);
    if (found === -1) return false;
    at = found + piece.length;
  }
  return name.length - last.length >= at && name.endsWith(last);
}

/** A wrapper that copies the context gets `saved` too, and must not switch the rule off. So only a look that finds a value counts. */
export function watchSaved(context: object, onFirstFind?: () => void): () => boolean {
  const own = Reflect.getOwnPropertyDescriptor(context, 'saved');
  // A first attempt has nothing to find, and replacing a property would make every use of its context slower.
  if (isRecord(own?.value) && Object.isFrozen(own.value) && Object.keys(own.value).length === 0)
    return () => false;
  let hasRead = false;
  const note = (saved: object, name: string | symbol): boolean => {
    if (!hasRead && name in saved) {
      hasRead = true;
      onFirstFind?.();
    }
    return hasRead;
  };
  const traps: ProxyHandler<object> = {
    get: (saved, name): unknown => (note(saved, name), Reflect.get(saved, name)),
    has: (saved, name) => (note(saved, name), name in saved),
    getOwnPropertyDescriptor: (saved, name) => (
      note(saved, name),
      Reflect.getOwnPropertyDescriptor(saved, name)
    ),
  };
  // The runtime builds the object at its first use, so this keeps the getter.
  const before = Object.create(
    Reflect.getPrototypeOf(context),
    own === undefined ? {} : { saved: own },
  ) as object;
  let watched: object | undefined;
  Reflect.defineProperty(context, 'saved', {
    get: () => (watched ??= new Proxy(Reflect.get(before, 'saved', context) as object, traps)),
    set: (value: object) => {
      watched = value;
    },
    enumerable: true,
    configurable: true,
  });
  return () => hasRead;
}
