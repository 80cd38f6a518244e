// A node of a program of a change of shape. A POST calls the function that its path names.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { firstValueFrom } from 'rxjs';
import { triggerState } from 'rxraft/app';
import { startApp } from 'rxraft/app/node';

const { module, port, ...options } = JSON.parse(process.argv[2]);
const { shop } = await import(module);
const node = startApp(shop, {
  ...options,
  onError: (error, source) => console.log(`ERROR ${source}: ${error.message}`),
});
const routes = {
  save: (orders) => Promise.all(orders.map((order) => node.command.save(order))),
  amount: (id) => firstValueFrom(node.query.amount(id)),
  state: (name) => node.read((db) => triggerState(db, name)),
  orders: () => node.read((db) => db.orders.entries()),
};

// An idle connection that the server closes could fail the next request.
createServer({ keepAliveTimeout: 0 }, (request, response) => {
  json(request)
    .then(routes[request.url.slice(1)])
    .then((value) => response.end(JSON.stringify(value)))
    .catch((error) => response.writeHead(500).end(`${error.code}: ${error.message}`));
}).listen(port, '127.0.0.1');
process.once('SIGTERM', () => node.stop().then(() => process.exit()));
