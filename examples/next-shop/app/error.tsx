'use client';

export default function Failure() {
  return (
    <section>
      <p role="alert">The shop cannot be reached right now.</p>
      <button onClick={() => location.reload()}>Try again</button>
    </section>
  );
}
