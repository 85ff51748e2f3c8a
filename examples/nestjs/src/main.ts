import type { IncomingMessage, ServerResponse } from "node:http";

import type { EmbeddedBaton } from "@baton/server";
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";

import { BATON, BatonModule } from "./baton.module.js";
import { DatabaseModule } from "./database.module.js";
import { CHALLENGE, isAdmin } from "./login.js";
import { OrdersController } from "./orders.controller.js";
import { Receipts, ReceiptsModule } from "./receipts.module.js";

@Module({
  imports: [
    DatabaseModule,
    ReceiptsModule,
    BatonModule.forRootAsync({
      imports: [ReceiptsModule],
      inject: [Receipts],
      useFactory: (receipts: Receipts) => ({
        databaseUrl: process.env.DATABASE_URL,
        tasks: [receipts.send],
      }),
    }),
  ],
  controllers: [OrdersController],
})
class AppModule {}

const app = await NestFactory.create(AppModule);
app.enableShutdownHooks();

const path = "/admin/baton";
const authorize = (request: IncomingMessage) => isAdmin(request.headers.authorization);
// Baton would only refuse. This makes the browser ask for the password.
app.use(path, (request: IncomingMessage, response: ServerResponse, next: () => void) => {
  if (authorize(request)) next();
  else response.writeHead(401, CHALLENGE).end();
});
// Before `listen`, which adds the body parsers.
app.use(app.get<EmbeddedBaton>(BATON).dashboard({ path, authorize }));

await app.listen(process.env.PORT ?? 3000, "127.0.0.1");
console.log(`Local: ${await app.getUrl()}`);
