<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>baton</groupId>
  <artifactId>java-sdk-test</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.conductoross</groupId>
      <artifactId>conductor-client</artifactId>
      <version>6.0.0</version>
    </dependency>
  </dependencies>
</project>
