import Link from 'next/link';
import type { ReactNode } from 'react';
import { Lounge } from '../components/lounge.tsx';
import { http } from '../shop/http.ts';
import { currentVisitor } from '../shop/visitor.ts';
import { enter } from './actions.ts';
import './style.css';

export const metadata = { title: 'Tea shop', icons: 'data:,' };

export default async function Layout({ children }: { children: ReactNode }) {
  // After an edit of the handlers, `next dev` evaluates this module again, but not instrumentation.ts.
  if (process.env.NODE_ENV === 'development') await import('../shop/agent.ts');
  const visitor = await currentVisitor();
  return (
    <html lang="en">
      <body>
        <header>
          <h1>
            <Link href="/">Tea shop</Link>
          </h1>
          <span>{visitor?.name}</span>
        </header>
        {visitor === undefined ? (
          <Entrance />
        ) : (
          <main>
            <div className="column">{children}</div>
            <Lounge url={http.url} />
          </main>
        )}
      </body>
    </html>
  );
}

function Entrance() {
  return (
    <main>
      <section>
        <h2>Welcome</h2>
        <form action={enter}>
          <label>
            Your name <input name="name" required maxLength={30} pattern=".*\S.*" />
          </label>
          <button className="primary">Enter</button>
        </form>
      </section>
    </main>
  );
}
