/** Buttons that fill a field with one of the names that it usually takes. */
interface Props {
  readonly label: string;
  readonly names: readonly string[];
  readonly chosen: unknown;
  readonly onChoose: (name: string) => void;
}

export function Choices({ label, names, chosen, onChoose }: Props) {
  if (names.length === 0) return null;
  return (
    <div class="long" role="group" aria-label={label}>
      {names.map((name) => (
        <button
          key={name}
          type="button"
          class="button"
          aria-pressed={name === chosen}
          onClick={() => onChoose(name)}
        >
          {name}
        </button>
      ))}
    </div>
  );
}
