import type { ReactNode } from 'react';
import { Outlet, Scripts } from 'react-router';

export default function Root(): ReactNode {
  return (
    <html lang="en">
      <head>
        <meta charSet="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <title>Boards</title>
        <link rel="icon" href="data:," />
        <link rel="stylesheet" href="/style.css" />
      </head>
      <body>
        <Outlet />
        <Scripts />
      </body>
    </html>
  );
}
