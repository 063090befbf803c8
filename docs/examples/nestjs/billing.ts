import { Injectable } from "@nestjs/common";
import { Cron } from "@nestjs/schedule";
import { Client, current } from "leasehold-client";

const locks = Client.default(); // opens LEASEHOLD_STORE

@Injectable()
export class BillingService {
  @locks.locked((id: number) => `invoices/${id}`, { wait: "10s" })
  async send(id: number) {
    return `sent invoice ${id} with token ${current().fence}`;
  }

  @Cron("0 3 * * *", { timeZone: "UTC" })
  @locks.once("report", { cron: "0 3 * * *", zone: "UTC" })
  async report() {
    console.log("only one instance writes the report");
  }

  onApplicationShutdown() {
    return locks.close();
  }
}
