export enum Method {
  Card = "card",
}
